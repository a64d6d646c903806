#!/usr/bin/env bash
# Builds the manual in target/book, with the tree of docs/SUMMARY.md.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/setup/install-rust-tool.sh mdbook 0.5 0.5.2
pages=target/book-source
rm -rf $pages
scripts/docs/manual.sh $pages
mv $pages/SECURITY.md $pages/releases.md
sed -i -e 's#\(](\(\.\./\)\?\)SECURITY\.md#\1releases.md#g' \
    -e 's#\(](\(\.\./\)\?\)SUMMARY\.md#\1replay.md#g' $pages/*.md $pages/*/*.md
# mdBook renames each README to index, but not the links to it.
find $pages -name '*.md' ! -name SUMMARY.md -exec sed -i 's#\(]([^)]*\)README\.md#\1index.md#g' {} +
sed -i '1a [NetGuard](README.md)' $pages/SUMMARY.md
# mdBook builds only listed pages, so the design decisions are folded below the architecture.
sed -n 's#^\* \(.*](adr/.*\)#  - \1#p' $pages/architecture.md >>$pages/SUMMARY.md
printf -- '- [%s](%s.md)\n' Contributing CONTRIBUTING 'Vulnerabilities and releases' releases Changelog CHANGELOG >>$pages/SUMMARY.md
PATH=$PATH:$PWD/target/tools/mdbook/bin mdbook build
echo "the manual begins at target/book/index.html"
