// The Go tests install package 0.3 under this name. It has a subset of today's types.
declare module "synod-0.3" {
  export * from "@synodlab/synod";
}
