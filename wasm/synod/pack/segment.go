package main

// mergeDataSegments merges the thousands of data segments that the linker writes into one. This
// shrinks the download, because the zeros between segments compress to almost nothing, whereas
// segment headers do not.
func mergeDataSegments(m *wasmModule) error {
	m.zerosToSplitSegment = len(m.initialMemory)
	return nil
}
