// The Go tests install the package of the previous release under this name.
declare module "synod-previous" {
  export * from "@synodlab/synod";
}
