# The pipeline.yml of Automattic/Gravatar-Android (Buildkite): checks whose reports are kept, and a build that depends on the event.
name: gravatar
params: { pull-request: { type: boolean, default: false } }
source: .
modules:
  validate: { requires: { labels: [linter] }, run: validate_gradle_wrapper }
  build:
    {
      needs: validate,
      if: '!params.pull-request',
      requires: { labels: [android] },
      run: ./gradlew assembleDebug,
    }
  installable:
    needs: validate
    if: params.pull-request
    requires: { labels: [android] }
    run: .buildkite/commands/prototype-build.sh
    outputs: { apk: '**/build/outputs/apk/**' }
  check:
    needs: validate
    strategy:
      matrix: { task: [testDebug, ':app:lintDebug', detekt, verifyRoborazziDebug -Pscreenshot] }
      fail-fast: false
    requires: { labels: [android] }
    run: ./gradlew ${{ matrix.task }}
    outputs:
      tests: { path: '**/build/test-results/*/*.xml', optional: true }
      reports: { path: '**/build/reports/**', optional: true }
    outputs-on-failure: true
  tell:
    needs: [validate, check]
    if: always()
    source: false
    run: github_commit_status Checks "${{ needs.check.result }}"
