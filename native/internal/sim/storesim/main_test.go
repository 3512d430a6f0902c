package storesim

import (
	"testing"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestMain(m *testing.M) {
	testenv.ShortByDefault()
	m.Run()
}
