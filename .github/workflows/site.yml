# Publishes the playground and the manual on GitHub Pages. A release calls this workflow, and you
# can run it from the Actions tab at any time.
name: Publish the site

on:
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  site:
    concurrency: pages
    runs-on: ubuntu-latest
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - id: pages
        uses: actions/configure-pages@v6
      - run: make site PUBLIC_URL="$BASE_URL/"
        env:
          BASE_URL: ${{ steps.pages.outputs.base_url }}
          SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}
          SOURCE_REF: ${{ github.sha }}
      - uses: actions/upload-pages-artifact@v5
        with:
          path: bin/site
      - id: deploy
        uses: actions/deploy-pages@v5
