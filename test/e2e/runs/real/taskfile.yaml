# The Taskfile.yml of go-task/task: `-p task=NAME` is what `task NAME` is there.
name: tasks
params: { task: { default: default, enum: [default, lint, test, 'test:all', generate, clean] } }
source: .
env: { CGO_ENABLED: '0' }
modules:
  lint:
    { if: "params.task == 'default' || params.task == 'lint'", cache: true, run: golangci-lint run }
  sleepit:
    if: params.task == 'test:all'
    run: go build -o bin/sleepit ./cmd/sleepit
    outputs: { program: bin/sleepit }
  test:
    if: params.task == 'default' || params.task == 'test'
    cache: true
    run: gotestsum -f pkgname ./...
  test-all:
    needs: sleepit
    inputs: { SLEEPIT: '${{ needs.sleepit.outputs.program }}' }
    run: gotestsum -f pkgname -- -tags 'signals watch' ./...
  mocks: { if: params.task == 'generate', run: mockery, outputs: { mocks: internal/mocks/*.go } }
  fixtures:
    if: params.task == 'generate'
    env: { GOLDIE_UPDATE: 'true', GOLDIE_TEMPLATE: 'true' }
    run: go test ./...
    outputs: { fixtures: 'testdata/**/*.golden' }
