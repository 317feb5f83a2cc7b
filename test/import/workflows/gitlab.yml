# Uses each key once, with a value that is not its default. mutations.test.ts changes every value.
stages: [build, check, deploy]
variables:
  MODE: release
  PRICE: { value: $MODE, expand: false }
workflow:
  name: Release
  rules:
    - { if: $CI_COMMIT_BRANCH == "draft", when: never }
    - { if: $CI_COMMIT_BRANCH }
default:
  retry: 1
  before_script: [./prepare.sh]
.base:
  tags: [fast]
build:
  extends: .base
  stage: build
  image: node:22
  timeout: 20 minutes
  variables: { LEVEL: high }
  cache: { key: modules, paths: [node_modules], policy: pull }
  script: [make, make install]
  after_script: [./clean.sh]
  artifacts:
    paths: [dist]
    when: always
    expire_in: 1 week
    reports: { dotenv: build.env }
check:
  stage: check
  image: { name: 'python:3.13' }
  services:
    - { name: 'postgres:17', alias: db, variables: { POSTGRES_PASSWORD: test } }
  parallel:
    matrix:
      - { SUITE: [unit, slow], PYTHON: '3.13' }
  inherit: { default: false }
  allow_failure: { exit_codes: [3] }
  interruptible: true
  script: ./check.sh
lint:
  stage: check
  needs: [{ job: build, artifacts: false }]
  except: [main]
  allow_failure: true
  parallel: 2
  script: ./lint.sh
deploy:
  stage: deploy
  resource_group: production
  environment: production
  dependencies: [build]
  rules:
    - { if: $CI_COMMIT_BRANCH =~ /^release/, when: manual, variables: { TARGET: live } }
    - { if: $MODE == "nightly", when: delayed, start_in: 5 minutes }
  script: ./deploy.sh
