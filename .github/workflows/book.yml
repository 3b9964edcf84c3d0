# Publishes the book of the main branch on GitHub Pages. In the repository's settings, the source of Pages must be
# "GitHub Actions".
name: book

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: book

jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      # tests/book.sh names the version of mdbook, and takes minutes to compile it.
      - uses: actions/cache@v4
        with:
          path: target/tools
          key: mdbook-${{ runner.arch }}-${{ hashFiles('tests/book.sh') }}
      - run: make book
      - uses: actions/upload-pages-artifact@v3
        with:
          path: target/book

  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v4
