# Publishes the manual on GitHub Pages. In the repository's settings, the source of Pages must be "GitHub Actions".
name: site
on:
  push:
    branches: [main]

permissions:
  contents: read
  pages: write
  id-token: write

# A deployment that has begun must finish, or the site could be left incomplete.
concurrency: { group: pages, cancel-in-progress: false }

jobs:
  publish:
    runs-on: ubuntu-latest
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
      - run: cargo install --locked mdbook --version 0.5.4
      - run: scripts/site.sh "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_SHA"
      - uses: actions/upload-pages-artifact@v5
        with: { path: target/site }
      - id: deployment
        uses: actions/deploy-pages@v5
