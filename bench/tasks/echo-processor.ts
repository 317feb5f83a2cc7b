/** BullMQ calls this in a child process. */
export default function echo(job: { readonly data: { readonly n: number } }): Promise<number> {
  return Promise.resolve(job.data.n);
}
