import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { SortedBlocks, versionOf } from '../../../src/core/lib/collections/sorted-blocks.ts';

test('sorted blocks agree with a sorted array, and a changed block gets a new version', () => {
  fc.assert(
    fc.property(
      fc.array(fc.nat(40), { maxLength: 150, size: 'max' }),
      fc.nat(41),
      (toggles, pivot) => {
        const list = new SortedBlocks<number>((a, b) => a - b, 4);
        const model = new Set<number>();
        const contents = new Map<object, string>();
        for (const item of toggles) {
          if (model.delete(item)) list.delete(item);
          else {
            model.add(item);
            list.add(item);
          }
          for (const block of list.blocks) {
            const text = block.items.join();
            assert.ok(block.items.length > 0 && block.items.length <= 4);
            assert.equal(contents.get(versionOf(block)) ?? text, text);
            contents.set(versionOf(block), text);
          }
        }
        const sorted = [...model].sort((a, b) => a - b);
        const isBefore = (item: number): boolean => item < pivot;
        const [before, after] = [sorted.filter(isBefore), sorted.filter((item) => !isBefore(item))];
        assert.deepEqual(
          [list.size, list.first, list.last],
          [sorted.length, sorted[0], sorted.at(-1)],
        );
        assert.deepEqual([...list.from(isBefore)], after);
        assert.deepEqual([...list.backwards()], sorted.toReversed());
        assert.deepEqual(
          [list.countBefore(isBefore), list.firstFrom(isBefore)],
          [before.length, after[0]],
        );
      },
    ),
  );
});
