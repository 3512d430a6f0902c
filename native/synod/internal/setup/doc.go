// Package setup implements `synod init`, which writes the folders that --config reads. They hold
// only ordinary settings and the files of `synod cert`.
package setup
