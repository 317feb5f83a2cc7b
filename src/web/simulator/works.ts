/** What may be given to the cluster: names that the simulator knows, as people read them. */
export const works = [
  { work: 'thumbnails', text: 'Resize 12 images' },
  { work: 'film', text: 'Encode a film' },
  { work: 'letters', text: 'Send 8 letters' },
] as const;
