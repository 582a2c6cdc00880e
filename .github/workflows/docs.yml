# SPDX-License-Identifier: AGPL-3.0-or-later
# docs/internals/packaging.md lists the settings that publishing needs.
name: Docs

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: docs-${{ github.ref }}

jobs:
  build:
    runs-on: ubuntu-24.04
    container: { image: "buildpack-deps:bookworm-scm", options: --init }
    timeout-minutes: 45
    permissions:
      contents: read
      pages: read
    env:
      ST_DOCS_REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
    outputs:
      publish: ${{ steps.pages.outcome == 'success' }}
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: ./.github/actions/debian
        with: { cache: docs }
      - id: pages
        if: github.ref == format('refs/heads/{0}', github.event.repository.default_branch)
        continue-on-error: true # it fails until Pages is enabled; the site is then checked, but not published
        uses: actions/configure-pages@v6
      - name: Build the site strictly, and check the reference
        run: sh ./test.sh docs
        env:
          ST_DOCS_REVISION: ${{ github.sha }}
          ST_DOCS_SITE_URL: ${{ steps.pages.outputs.base_url }}
      - name: Add the demo pages, and the notebook with the address of this revision
        if: steps.pages.outcome == 'success'
        run: |
          sh tools/install_deps.sh web
          sh tools/build_web.sh
          cp -r build/web/site build/site/demos
          sed "s|SOURCE = ''|SOURCE = 'git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY@$GITHUB_SHA'|" examples/gpu_report.ipynb >build/site/demos/gpu_report.ipynb
      - uses: actions/upload-pages-artifact@v5
        with: { path: build/site }

  publish:
    needs: build
    if: needs.build.outputs.publish == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5
