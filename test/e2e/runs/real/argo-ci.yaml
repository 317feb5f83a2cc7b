# The ci-workflowtemplate.yaml of argoproj/argo-workflows: its volume is the work folder, its report is kept whatever happens.
name: go-ci
params: { branch: { default: master } }
modules:
  clone:
    run: git clone -b "${{ params.branch }}" --single-branch --depth 1 https://example.com/example.git src
    outputs: { src: src }
  test:
    needs: clone
    inputs: { SRC: '${{ needs.clone.outputs.src }}' }
    requires: { tools: [go, go-junit-report, junit2html] }
    run: |
      cd "$SRC/src"
      trap 'go-junit-report < test.out | junit2html > "$SKEIN_WORK_DIR/report.html"' EXIT
      go mod download -x
      go build ./...
      go test -v ./... > test.out 2>&1
    outputs: { report: { path: report.html, optional: true } }
    outputs-on-failure: true
