#!/usr/bin/env bash
# Builds the files of a release into release/assets. docs/contributing/releasing.md has the procedure.
set -euo pipefail
cd "$(dirname "$0")/.."

usage='Usage: scripts/release.sh STEP
  check TAG    Verify that the checkout is the release that TAG names
  tarball      Build the npm package
  executable   Build the executable for this system
  image        Build the image for this processor; passes on BASE_IMAGE and BUILD_IMAGE
  wheel        Build the Python client
  checksums    Write SHA256SUMS for the files that were built'

assets=$PWD/release/assets
version=$(node -p 'require("./package.json").version')
commit=$(node --input-type=module -e 'import { commitOf } from "./scripts/commit.mjs"; console.log(commitOf("."))')
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

fail() {
  echo "$1" >&2
  exit 1
}

# Runs a built `skein`, which must report this version and commit.
verify() {
  local printed
  printed=$("$@" version)
  case $printed in
    "skein $version "*" commit ${commit:0:8}"*) echo "$printed" ;;
    *) fail "Expected version $version and commit $commit, but the build printed: $printed" ;;
  esac
}

check() {
  local tag=$1 level
  level=$(sed -n 's/^export const LEVEL = \([0-9]*\);$/\1/p' src/core/cell/spec/level.ts)
  [ "$tag" = "v$version" ] || fail "The tag is \"$tag\", but package.json calls for v$version."
  grep -qxF "version = \"$version\"" clients/python/pyproject.toml ||
    fail "Set the version in clients/python/pyproject.toml to $version."
  grep -qxF "## $version (level $level)" CHANGELOG.md ||
    fail "CHANGELOG.md lacks the heading \"## $version (level $level)\"."
  [ -z "$(git status --porcelain)" ] || fail 'The checkout has changes that are not committed.'
  [ "$(git rev-parse -q --verify "refs/tags/$tag^{commit}")" = "$(git rev-parse HEAD)" ] ||
    fail "The tag $tag does not point to the commit that is checked out."
}

tarball() {
  npm pack --loglevel=warn --pack-destination "$assets"
  npm install --global --no-audit --no-fund --prefix "$scratch" "$assets/skein-$version.tgz"
  PATH=$PWD/node_modules/.bin:$PATH verify "$scratch/bin/skein"
}

executable() {
  npm run package
  verify release/skein
  # An archive keeps the permission to execute, which a download loses.
  COPYFILE_DISABLE=1 tar -czf "$assets/skein-$version-$(node -p 'process.platform + "-" + process.arch').tar.gz" \
    LICENSE -C release skein
}

image() {
  local name=localhost/skein:$version architecture
  docker build --build-arg BASE_IMAGE --build-arg BUILD_IMAGE --build-arg "SKEIN_BUILD_COMMIT=$commit" --tag "$name" .
  verify docker run --rm --network none "$name"
  architecture=$(docker image inspect --format '{{.Architecture}}' "$name")
  docker save "$name" | gzip > "$scratch/image"
  mv "$scratch/image" "$assets/skein-$version-image-$architecture.tar.gz"
}

wheel() {
  # setuptools would pack whatever an earlier build left in the source directory.
  cp -R LICENSE clients/python/{pyproject.toml,README.md,src} "$scratch"
  python3 -m pip wheel --quiet --no-deps --wheel-dir "$assets" "$scratch"
  PYTHONPATH=$assets/skein_client-$version-py3-none-any.whl python3 -S -c 'import skein'
}

checksums() {
  local sum=(sha256sum)
  command -v sha256sum > /dev/null || sum=(shasum -a 256)
  cd "$assets"
  "${sum[@]}" skein*-"$version"[-.]* > "$scratch/sums"
  tee SHA256SUMS < "$scratch/sums"
}

case $#:${1:-} in
  2:check) check "$2" ;;
  1:tarball | 1:executable | 1:image | 1:wheel | 1:checksums)
    mkdir -p "$assets"
    "$1"
    ;;
  *) fail "$usage" ;;
esac
