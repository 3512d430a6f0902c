//go:build unix && !linux && !darwin

package job

import "errors"

func listProcesses() ([]process, error) { return nil, errors.ErrUnsupported }
