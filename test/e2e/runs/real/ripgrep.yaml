# The release.yml of BurntSushi/ripgrep: a release, a build on the system of each target, and its upload.
name: ripgrep-release
params: { version: { default: 15.0.0 } }
source: .
env: { RUST_BACKTRACE: '1', PCRE2_SYS_STATIC: '1' }
modules:
  create:
    effectful: true
    requires: { labels: [may-release], tools: [gh] }
    run: |
      grep -q "version = \"${{ params.version }}\"" Cargo.toml || { echo "version does not match Cargo.toml" >&2; exit 1; }
      gh release create "${{ params.version }}" --draft --verify-tag --title "${{ params.version }}"
  build:
    needs: create
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: linux, target: x86_64-unknown-linux-musl, cargo: cross }
          - { os: linux, target: aarch64-unknown-linux-gnu, cargo: cross, emulator: qemu-aarch64 }
          - { os: linux, target: s390x-unknown-linux-gnu, cargo: cross, emulator: qemu-s390x }
          - { os: darwin, target: aarch64-apple-darwin, cargo: cargo }
          - { os: win32, target: x86_64-pc-windows-msvc, cargo: cargo }
    requires: { os: '${{ matrix.os }}', tools: ['${{ matrix.cargo }}'] }
    timeout: 6h
    env:
      TARGET: ${{ matrix.target }}
      EMULATOR: ${{ matrix.emulator }}
      ARCHIVE: ripgrep-${{ params.version }}-${{ matrix.target }}
    run: |
      ${{ matrix.cargo }} build --profile release-lto --features pcre2 --target "$TARGET"
      mkdir -p "$ARCHIVE/doc"
      cp "target/$TARGET/release-lto"/rg* "$ARCHIVE"
      $EMULATOR "$ARCHIVE"/rg* --generate man > "$ARCHIVE/doc/rg.1"
      tar czf "$ARCHIVE.tar.gz" "$ARCHIVE"
      sha256sum "$ARCHIVE.tar.gz" > "$ARCHIVE.tar.gz.sha256"
    outputs: { archive: 'ripgrep-*.tar.gz*' }
  upload:
    needs: build
    effectful: true
    source: false
    requires: { labels: [may-release], tools: [gh] }
    inputs: { ARCHIVES: '${{ needs.build.outputs.archive }}' }
    run: gh release upload "${{ params.version }}" "$ARCHIVES"/*/*
