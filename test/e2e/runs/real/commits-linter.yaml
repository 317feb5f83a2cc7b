# The .gitlab-ci.yml of DeveloperC286/conventional_commits_linter: which modules there are depends on the event.
name: commits-linter
params:
  target: { required: false, description: branch that a merge request is for }
  branch: { default: master }
  tag: { required: false }
source: .
modules:
  history:
    { if: params.target, run: 'clean_git_history --from-reference "origin/${{ params.target }}"' }
  commits:
    needs: history
    if: params.target
    run: conventional_commits_linter --from-reference "origin/${{ params.target }}" --allow-angular-type-only
  format: { needs: commits, if: params.target, run: cargo fmt --all -- --check }
  lint:
    needs: format
    if: params.target
    foreach: ['', --all-features, --no-default-features]
    run: cargo clippy --workspace --all-targets ${{ item }} -- -D warnings
  test:
    needs: lint
    if: "!failure() && !cancelled() && (params.target || params.branch == 'master')"
    foreach: ['', --all-features, --no-default-features]
    run: cargo test --verbose --workspace ${{ item }}
  behave:
    needs: test
    if: "!failure() && !cancelled() && (params.target || params.branch == 'master')"
    run: cargo build && cd end-to-end-tests && behave
  release:
    needs: behave
    if: "!failure() && !cancelled() && params.branch == 'master' && !params.tag"
    effectful: true
    run: release-cli create
  publish:
    needs: behave
    if: '!failure() && !cancelled() && params.tag'
    effectful: true
    requires: { labels: [has-crates-token] }
    run: cargo publish --token "$CRATES_IO_TOKEN"
  binary:
    needs: publish
    if: '!failure() && !cancelled() && params.tag'
    run: cargo build --release --target x86_64-unknown-linux-musl
    outputs: { program: target/x86_64-unknown-linux-musl/release/conventional_commits_linter }
