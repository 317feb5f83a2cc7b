/** A button that copies a link which replays the current simulation exactly. */
import { useSignal } from '@preact/signals';

export function Share({ address }: { address: string }) {
  const copied = useSignal<'' | 'yes' | 'by hand'>('');
  if (address === '') return null;
  const copy = (): void => {
    // The Clipboard API is available only over HTTPS or on localhost.
    const writing = (navigator.clipboard as Clipboard | undefined)?.writeText(location.href);
    void (writing ?? Promise.reject(new Error('no clipboard'))).then(
      () => (copied.value = 'yes'),
      () => (copied.value = 'by hand'),
    );
  };
  return (
    <div class="share">
      <button type="button" class="button" onClick={copy} onBlur={() => (copied.value = '')}>
        Copy link
      </button>
      <span role="status" class="soft">
        {copied.value === 'yes' ? 'Copied. The link replays this simulation exactly.' : ''}
        {copied.value === 'by hand'
          ? 'Copy the URL from the address bar. It contains the whole simulation.'
          : ''}
      </span>
    </div>
  );
}
