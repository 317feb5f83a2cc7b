# The Snakefile of nextstrain/zika: a tree from sequences. Settings are parameters, the files lie beside the pipeline.
name: zika
params:
  fields: { default: strain accession date region country }
  per-category: { type: integer, default: 1 }
  categories: { default: country year month }
  since: { default: '2012' }
source: .
modules:
  parse:
    run: augur parse --sequences data/zika.fasta --fields ${{ params.fields }} --output-sequences s.fasta --output-metadata m.tsv
    outputs: { sequences: s.fasta, metadata: m.tsv }
  filter:
    needs: parse
    inputs:
      {
        SEQUENCES: '${{ needs.parse.outputs.sequences }}',
        METADATA: '${{ needs.parse.outputs.metadata }}',
      }
    run: |
      augur filter --sequences "$SEQUENCES" --metadata "$METADATA" --exclude config/dropped.txt \
        --sequences-per-category ${{ params.per-category }} --categories ${{ params.categories }} \
        --min-date ${{ params.since }} --output filtered.fasta
    outputs: { sequences: filtered.fasta }
  align:
    needs: filter
    inputs: { SEQUENCES: '${{ needs.filter.outputs.sequences }}' }
    run: augur align --sequences "$SEQUENCES" --reference-sequence config/reference.gb --fill-gaps --output aligned.fasta
    outputs: { alignment: aligned.fasta }
  tree:
    needs: align
    inputs: { ALIGNMENT: '${{ needs.align.outputs.alignment }}' }
    run: augur tree --alignment "$ALIGNMENT" --output tree.nwk
    outputs: { tree: tree.nwk }
  timetree:
    needs: [tree, align, parse]
    inputs:
      TREE: ${{ needs.tree.outputs.tree }}
      ALIGNMENT: ${{ needs.align.outputs.alignment }}
      METADATA: ${{ needs.parse.outputs.metadata }}
    run: augur treetime --tree "$TREE" --alignment "$ALIGNMENT" --metadata "$METADATA" --timetree --output tree.nwk --node-data nodes.json
    outputs: { tree: tree.nwk, nodes: nodes.json }
  traits:
    needs: [timetree, parse]
    inputs:
      {
        TREE: '${{ needs.timetree.outputs.tree }}',
        METADATA: '${{ needs.parse.outputs.metadata }}',
      }
    run: augur traits --confidence --tree "$TREE" --metadata "$METADATA" --columns region country --output traits.json
    outputs: { traits: traits.json }
  translate:
    needs: timetree
    inputs:
      { TREE: '${{ needs.timetree.outputs.tree }}', NODES: '${{ needs.timetree.outputs.nodes }}' }
    run: augur translate --tree "$TREE" --node-data "$NODES" --reference-sequence config/reference.gb --output aa.json
    outputs: { changes: aa.json }
  export:
    needs: [timetree, traits, translate, parse]
    inputs:
      TREE: ${{ needs.timetree.outputs.tree }}
      NODES: ${{ needs.timetree.outputs.nodes }}
      TRAITS: ${{ needs.traits.outputs.traits }}
      CHANGES: ${{ needs.translate.outputs.changes }}
      METADATA: ${{ needs.parse.outputs.metadata }}
    run: |
      augur export --tree "$TREE" --metadata "$METADATA" --node-data "$NODES" "$TRAITS" "$CHANGES" \
        --colors config/colors.tsv --auspice-config config/auspice.json --output-tree tree.json --output-meta meta.json
    outputs: { tree: tree.json, meta: meta.json }
