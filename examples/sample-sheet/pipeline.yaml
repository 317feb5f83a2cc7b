# Summarises the readings of each sample in a sheet. The data stays on the share `lab`, and datamash
# comes from conda-forge. To try it, start a node with `--share lab=DIR`, where DIR is a copy of lab/.
name: sample-sheet
params:
  samples:
    type: table
    default: share:lab/samples.csv
    columns: { readings: file, dilution: number }
modules:
  measure:
    foreach: ${{ params.samples }}
    packages: [datamash]
    cache: true
    env: { LC_ALL: C, SAMPLE: '${{ item.sample }}' }
    run: |
      median=$(awk -v by="${{ item.dilution }}" '{ print $1 * by }' "${{ item.readings }}" | datamash median 1)
      echo "median=$median" >> "$SKEIN_OUTPUT"
      printf '%s\t%s\n' "${{ item.tissue }}" "$median" > "$SAMPLE.tsv"
    outputs: { summary: '${{ item.sample }}.tsv' }
    publish: share:lab/results/samples
  report:
    needs: measure
    inputs: { SUMMARIES: '${{ needs.measure.outputs.summary }}' }
    packages: [datamash]
    cache: true
    env: { LC_ALL: C }
    run: cat "$SUMMARIES"/*/*.tsv | datamash --sort groupby 1 mean 2 > tissues.tsv
    outputs: { report: tissues.tsv }
    publish: share:lab/results
