# Filters each lane of a sequencing run, merges the lanes of each sample, and counts its reads. After
# you add a sample or a lane to lanes.csv, only that sample is processed.
name: merge-lanes
params:
  lanes:
    type: table
    default: lanes.csv
    columns: { reads: file }
modules:
  filter:
    foreach: ${{ params.lanes }}
    cache: true
    # A FASTQ record has four lines. This drops the reads that have an unknown base.
    run: paste - - - - < "${{ item.reads }}" | awk -F '\t' '$2 !~ /N/' | tr '\t' '\n' > lane.fastq
    outputs: { reads: lane.fastq }
  merge:
    needs: filter
    foreach: ${{ params.lanes }}
    group-by: sample
    inputs: { LANES: '${{ needs.filter.outputs.reads }}' }
    cache: true
    run: cat "$LANES"/*/lane.fastq > "${{ item.sample }}.fastq"
    outputs: { reads: '${{ item.sample }}.fastq' }
  count:
    needs: merge
    foreach: ${{ params.lanes }}
    group-by: sample
    inputs: { READS: '${{ needs.merge.outputs.reads }}' }
    cache: true
    run: echo "kept=$(( $(wc -l < "$READS") / 4 ))" >> "$SKEIN_OUTPUT"
