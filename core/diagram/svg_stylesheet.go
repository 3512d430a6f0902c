package diagram

// themeColors holds a theme's colors for the background, the text and everything else that is not
// colored by node.
type themeColors struct {
	background, text, mutedText, faintLine, lifeline, partitionFill, failure string
}

var (
	lightColors = themeColors{
		background:    "#ffffff",
		text:          "#1d2026",
		mutedText:     "#5d6470",
		faintLine:     "#c3c8d0",
		lifeline:      "#9aa1ac",
		partitionFill: "#f8f7f3",
		failure:       "#c4122f",
	}
	darkColors = themeColors{
		background:    "#14161b",
		text:          "#eceef2",
		mutedText:     "#a3aab6",
		faintLine:     "#3d434e",
		lifeline:      "#6d7582",
		partitionFill: "#20232b",
		failure:       "#ff6b7d",
	}
)

const shapeCSS = `text{font:11px system-ui,-apple-system,"Segoe UI",Roboto,sans-serif;` +
	`font-variant-numeric:tabular-nums}` +
	`.title{font-size:16px;font-weight:600}.about{font-size:12.5px}` +
	`.name{font-size:12px;font-weight:600}` +
	`.tick,.skip,.key{font-size:10.5px}.skip{font-style:italic}` +
	`.t{paint-order:stroke;stroke-width:3.5px;stroke-linejoin:round;fill:currentColor}` +
	`.value{font-weight:600}.said{font-style:italic}.t.bad{font-weight:700}` +
	`path,circle,rect{fill:none}.life,.axis{stroke-width:1}` +
	`.gone{stroke-width:1;stroke-dasharray:1 5}` +
	`.still{stroke-width:5;stroke-opacity:.5}.hair{stroke-width:.75;stroke-dasharray:2 2}` +
	`.hair.bad{stroke-width:1.25;stroke-dasharray:none}.cut{stroke-width:1;stroke-dasharray:1 3}` +
	`.m{stroke:currentColor;stroke-width:1.35}.swatch{stroke-width:3}` +
	`.d1{stroke-dasharray:7 3}.d2{stroke-dasharray:1.5 2.5}` +
	`.d3{stroke-dasharray:8 2.5 1.5 2.5}.lost{stroke-opacity:.75}` +
	`.f{fill:currentColor}.s{stroke:currentColor;stroke-width:1.5;stroke-linejoin:round}` +
	`.x{stroke:currentColor;stroke-width:2;stroke-linecap:round}.e{stroke-width:1.25}` +
	`.i{stroke-width:1.8;stroke-linecap:round;stroke-linejoin:round}.q{stroke-width:1.1}`

// writeStyleSheet writes the style sheet: first the rules common to all themes, then the colors of
// each theme. It uses no CSS variables, because many programs that rasterize SVG do not support
// them.
func (sr *svgRenderer) writeStyleSheet() {
	sr.writeRaw("<style>" + shapeCSS)
	switch sr.options.Theme {
	case ThemeDark:
		sr.writeColors(&darkColors, true)
	case ThemeLight:
		sr.writeColors(&lightColors, false)
	default:
		sr.writeColors(&lightColors, false)
		sr.writeRaw("@media (prefers-color-scheme:dark){")
		sr.writeColors(&darkColors, true)
		sr.writeRaw("}")
	}
	if sr.layout.opt.Vertical {
		sr.writeRaw(".t{font-size:10px}")
	}
	sr.writeRaw("</style>\n")
}

func (sr *svgRenderer) writeColors(k *themeColors, dark bool) {
	sr.writeRaw(".paper,.p,.fold{fill:" + k.background + "}.t,.e,.i{stroke:" + k.background + "}" +
		"text{fill:" + k.text + "}.about,.tick,.skip,.key{fill:" + k.mutedText + "}" +
		".life,.still{stroke:" + k.lifeline + "}.gone,.axis,.cut{stroke:" + k.faintLine + "}" +
		".hair,.q{stroke:" + k.mutedText + "}.g{fill:" + k.mutedText + "}.band{fill:" +
		k.partitionFill + "}" + ".bandtext{fill:" + k.mutedText + ";font-style:italic}" +
		".v{fill:" + k.failure + "}.hair.bad{stroke:" + k.failure + "}.t.bad{fill:" + k.failure +
		"}" + ".t.said{fill:" + k.text + "}")
	for hue, colour := range Palette(dark) {
		sr.printf(".o%{color:", int32(hue))
		sr.writeRaw(colour + "}")
	}
	if sr.colorsValues {
		sr.printf(".o%{color:", redHue)
		sr.writeRaw(k.failure + "}")
	}
}
