package cli

import (
	"errors"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// Size is a flag value that holds a number of bytes.
type Size int64

var byteSizePattern = regexp.MustCompile(`^(\d{1,19}(?:\.\d{1,19})?) ?(?:([kmgt])(i?)b?|b)$`)

// Set parses a number of bytes with an optional unit: 8GB and 8G are decimal, 8GiB and 8Gi binary.
func (s *Size) Set(text string) error {
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		*s = Size(n)
		return nil
	} else if errors.Is(err, strconv.ErrRange) {
		return err
	}
	parts := byteSizePattern.FindStringSubmatch(strings.ToLower(text))
	if parts == nil {
		return errors.New("must be a size like 8GB, 512MiB or 1048576")
	}
	size, _ := new(big.Rat).SetString(parts[1]) // the pattern allows only numbers
	step := big.NewRat(1000, 1)
	if parts[3] != "" {
		step.SetInt64(1024)
	}
	for range strings.Index(" kmgt", parts[2]) {
		size.Mul(size, step)
	}
	if size.Cmp(big.NewRat(math.MaxInt64, 1)) > 0 {
		return errors.New("the size is too large")
	}
	*s = Size(new(big.Int).Quo(size.Num(), size.Denom()).Int64())
	return nil
}

// String returns the number of bytes.
func (s *Size) String() string { return strconv.FormatInt(int64(*s), 10) }

// Type implements pflag.Value.
func (s *Size) Type() string { return "size" }
