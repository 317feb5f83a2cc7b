name: release
params:
  version: { description: The version to publish }
modules:
  build:
    foreach: [linux, macos, windows]
    outputs: { checksum: '*.txt' }
    run: sleep 2; echo "${{ item }}" | cksum > "app-${{ item }}.txt"
  sign: { needs: build, secrets: SIGNING_KEY, run: sleep 1 }
  staging: { needs: sign, run: sleep 2 }
  approve:
    needs: staging
    timeout: 24h
    wait: { message: 'Publish ${{ params.version }} to production?' }
  publish: { needs: approve, effectful: true, secrets: DEPLOY_TOKEN, run: sleep 1 }
