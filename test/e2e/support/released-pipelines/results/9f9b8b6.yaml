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
docs/pipelines.md release.yaml:
  phase: failed
  facts:
    "build: phase": succeeded
    "build: values":
      version: "7"
    "test: phase": failed
    "test: log": |
      testing
    "upload: phase": skipped
    "tidy: phase": succeeded
    "tidy: log": |
      test: failure, upload: skipped
docs/pipelines.md album.yaml:
  phase: succeeded
  facts:
    "shrink: phase": failed
    "album: phase": succeeded
    "album: log": |
      small harbour.jpg
      small lake.jpg
      missing: broken.jpg: exit code 1
    "shrink[0]: phase": succeeded
    "shrink[0]: artifact small/small": |
      small harbour.jpg
    "shrink[1]: phase": failed
    "shrink[2]: phase": succeeded
    "shrink[2]: artifact small/small": |
      small lake.jpg
docs/pipelines.md versions.yaml:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test[0]: phase": succeeded
    "test[0]: log": |
      testing with 3.9 and sqlite
    "test[1]: phase": succeeded
    "test[1]: log": |
      testing with 3.10 and sqlite
    "test[2]: phase": succeeded
    "test[2]: log": |
      testing with 3.10 and postgres
    "test[3]: phase": succeeded
    "test[3]: log": |
      testing with 3.13 and sqlite
    "test[4]: phase": succeeded
    "test[4]: log": |
      testing with 3.13 and postgres
docs/pipelines.md archive.yaml:
  phase: succeeded
  facts:
    "pack: phase": succeeded
    "pack: artifact archive/files.tgz": |
      ./
      ./sizes.txt
      1
      20
      300
    "check: phase": succeeded
docs/pipelines.md site.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: artifact pages/site/index.html": |
      hello
    "pack/pack: phase": succeeded
    "pack/pack: artifact archive/files.tgz": |
      ./
      ./site/
      ./site/index.html
      hello
    "pack/check: phase": succeeded
    "publish: phase": succeeded
    "publish: log": |
      ./
      ./site/
      ./site/index.html
docs/pipelines.md sizes.yaml:
  phase: succeeded
  facts:
    "sum: phase": succeeded
    "sum: log": |
      kB 321
    "list: phase": succeeded
    "list: log": |
      sizes.txt
docs/pipelines.md served.yaml:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test: log": |
      hello
