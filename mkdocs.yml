# SPDX-License-Identifier: AGPL-3.0-or-later
# The documentation site. CONTRIBUTING.md says how to build it. tools/docs_site/hooks.py adds the navigation and the API reference.
site_name: SpiralTorch
site_description: Exact top-k, median and quantile selection on CPUs and GPUs
site_url: !ENV [ST_DOCS_SITE_URL, null]
repo_url: !ENV [ST_DOCS_REPOSITORY_URL, null]
edit_uri: ""
site_dir: build/site
strict: true
use_directory_urls: false
exclude_docs: /man/
hooks: [tools/docs_site/hooks.py]
watch: [include, mpi/include, web/src]
extra_css: [site.css]

extra:
  revision: !ENV [ST_DOCS_REVISION, HEAD]

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false # no requests to Google Fonts
  icon:
    logo: material/sort-descending
  features:
    - content.code.copy
    - navigation.footer
    - navigation.indexes
    - navigation.prune
    - navigation.tabs
    - navigation.tabs.sticky
    - toc.follow
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: material/weather-night, name: Switch to dark mode }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: material/weather-sunny, name: Switch to light mode }

plugins:
  - search:
      # Dots and parentheses separate words, so that searches find names in code. Underscores do not: st_topk is one term.
      separator: '[\s\-,;:!=\[\]()"/*]+|\.(?!\d)|&[lg]t;'

markdown_extensions:
  - attr_list
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      # The anchors that GitHub generates, so that the same links work in the repository.
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }
