package base

// An Override lets the command, tests and the simulator change settings that a public configuration
// does not offer, such as the clock and the files. That configuration embeds the Override under an
// unexported alias. An Override has no exported fields or methods, so it adds nothing to the public
// API. The zero value changes nothing.
type Override struct{ adjustConfig func(*Config) }

func (o *Override) setConfigAdjuster(adjust func(*Config)) { o.adjustConfig = adjust }

// SetOverride stores adjust in a configuration that embeds an Override.
func SetOverride(config interface{ setConfigAdjuster(func(*Config)) }, adjust func(*Config)) {
	config.setConfigAdjuster(adjust)
}

// Apply changes c with the function that o holds, if there is one.
func (c *Config) Apply(o Override) {
	if o.adjustConfig != nil {
		o.adjustConfig(c)
	}
}
