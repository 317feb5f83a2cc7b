/** The simulator's built-in example workloads, with their button labels. */
export const exampleWorkloads = [
  { work: 'thumbnails', text: 'Resize 12 images' },
  { work: 'film', text: 'Encode a film' },
  { work: 'letters', text: 'Send 8 letters' },
] as const;
