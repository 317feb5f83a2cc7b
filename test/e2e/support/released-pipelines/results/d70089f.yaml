docs/pipelines.md retries.yaml:
  phase: succeeded
  facts:
    "upload: phase": succeeded
    "upload: log": |
      upload
    "download: phase": succeeded
    "download: log": |
      download
    "publish: phase": succeeded
    "publish: log": |
      publish
    "train: phase": succeeded
    "train: log": |
      java -Xmx4294967296 -jar train.jar
docs/pipelines.md tidy.yaml:
  phase: succeeded
  facts:
    "record: phase": succeeded
docs/pipelines.md rollout.yaml:
  phase: succeeded
  facts:
    "publish: phase": succeeded
    "publish: log": |
      publish test
    "unlock: phase": succeeded
    "unlock: log": |
      unlock
docs/pipelines.md levels.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: artifact pages/site/index.html": |
      hello
    "pack (1)/pack: phase": succeeded
    "pack (1)/pack: artifact archive/files.tgz": |
      ./
      ./site/
      ./site/index.html
      hello
    "pack (1)/check: phase": succeeded
    "pack (9)/pack: phase": succeeded
    "pack (9)/pack: artifact archive/files.tgz": |
      ./
      ./site/
      ./site/index.html
      hello
    "pack (9)/check: phase": succeeded
    "compare: phase": succeeded
    "compare: log": |
      -rw-r--r-- USER SIZE TIME DIRECTORY/in/ARCHIVES/0/files.tgz
      -rw-r--r-- USER SIZE TIME DIRECTORY/in/ARCHIVES/1/files.tgz
docs/pipelines.md deps.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      100000 deps/numbers
