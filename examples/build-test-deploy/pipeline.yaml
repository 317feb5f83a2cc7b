# Builds a program, tests it, and deploys it only if the test passes.
#
#   skein run examples/build-test-deploy -p target=/tmp/greeter
#   skein run examples/build-test-deploy -p target=/tmp/greeter -p greeting=Bye    fails the test
name: build-test-deploy
params:
  target: { default: /tmp/greeter, description: Absolute path of the directory to deploy to }
  greeting: { default: Hello, description: The word that the program prints }
modules:
  Build:
    env:
      GREETING: ${{ params.greeting }}
    run: |
      mkdir app
      printf '%s\n' "$GREETING" > app/greeting.txt
      echo 'echo "$(cat "$(dirname "$0")/greeting.txt"), $1!"' > app/greet.sh
    outputs:
      app: app

  Test:
    needs: [Build]
    inputs:
      APP: ${{ needs.Build.outputs.app }}
    run: test "$(sh "$APP/app/greet.sh" world)" = 'Hello, world!'

  Deploy:
    needs: [Build, Test]
    # A deployment must never run on two nodes at the same time.
    effectful: true
    inputs:
      APP: ${{ needs.Build.outputs.app }}
    env:
      TARGET: ${{ params.target }}
    run: |
      mkdir -p "$TARGET"
      cp -f "$APP/app/greet.sh" "$APP/app/greeting.txt" "$TARGET"
      echo "Deployed to $TARGET"
