name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

# The jobs use the newest patch of Go. The version in go.mod lacks all later security fixes.
jobs:
  tag:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - name: Check that the module's path names this repository
        run: grep -qixF "module github.com/$GITHUB_REPOSITORY" go.mod
      - run: make check-tag TAG="$GITHUB_REF_NAME"
      - run: make page-check # `go install` embeds the page that is committed at the tag.

  test:
    needs: tag
    uses: ./.github/workflows/ci.yml

  packages:
    needs: test
    runs-on: ubuntu-24.04 # It includes skopeo and gh.
    permissions:
      contents: write # to create the release
      packages: write # to push the image
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - run: make package
      - run: make audit-package
      # The image comes first, because a push can be repeated but a release is created only once.
      - run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          make push-image
        env:
          TOKEN: ${{ github.token }}
          REGISTRY_AUTH_FILE: ${{ runner.temp }}/registry.json
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes bin/package/*
        env:
          GH_TOKEN: ${{ github.token }}

  playground:
    needs: packages
    permissions:
      contents: read
      pages: write
      id-token: write
    uses: ./.github/workflows/site.yml
