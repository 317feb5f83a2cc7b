/**
 * Goal: a finished run's age is the time that the node has seen pass, regardless of jumps in log
 * time.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { cellId } from '../../../src/core/lib/ids.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { RunAges } from '../../../src/runtime/member/run-ages.ts';
import { Prng } from '../../../sim/kernel/prng.ts';
import { SimDisk } from '../../../sim/ports/disk.ts';
import { FakeContext } from '../fake-context.ts';

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];
const START = Date.UTC(2026, 0, 1);
const CELL = cellId('c');

/** A restartable node whose log time is `leaptMs` ahead of the elapsed time. */
class Story {
  leaptMs = 0;
  offMs = 0;
  fake: FakeContext;
  ages: RunAges;
  readonly #disk = (clock: Clock): SimDisk =>
    new SimDisk({ clock, random: new Prng('ages'), meanMs: 0.1 });

  constructor() {
    this.fake = new FakeContext({ disk: this.#disk });
    this.ages = this.#begin();
  }

  get logNow(): number {
    return START + this.offMs + this.fake.kernel.now + this.leaptMs;
  }

  #begin(cell = CELL): RunAges {
    return new RunAges(this.fake.context, cell, () => this.logNow);
  }

  restart(cell = CELL): void {
    this.ages.stop();
    this.ages = this.#begin(cell);
  }
}

function near(actual: number, expected: number, toleranceMs: number): void {
  assert.ok(Math.abs(actual - expected) <= toleranceMs, `${actual} is not near ${expected}`);
}

test("a run's age is based on log timestamps as long as they advance steadily", () => {
  const { fake, ages, logNow: first } = new Story();
  fake.pass(5 * HOUR_MS);
  const ended = START + fake.kernel.now;
  fake.pass(6 * DAY_MS);
  assert.equal(ages.of(ended), 6 * DAY_MS);
  assert.equal(ages.of(ended + 5 * DAY_MS), DAY_MS);
  fake.pass(4 * DAY_MS);
  assert.ok(ages.of(ended) > 7 * DAY_MS);
  assert.ok(ages.of(first) > 7 * DAY_MS);
  assert.equal(ages.of(START + 50 * DAY_MS), 0, 'from the future');
});

test("a jump in log timestamps does not increase a run's age", () => {
  const story = new Story();
  story.fake.pass(3 * DAY_MS + 10 * MINUTE_MS);
  const ended = story.logNow;
  story.fake.pass(MINUTE_MS);
  story.leaptMs = 8 * DAY_MS;
  story.fake.pass(MINUTE_MS);
  near(story.ages.of(ended), 2 * MINUTE_MS, 30 * MINUTE_MS);
  near(story.ages.leaptMs, 8 * DAY_MS, MINUTE_MS);
  story.fake.pass(6 * DAY_MS);
  near(story.ages.of(ended), 6 * DAY_MS, 31 * MINUTE_MS);
  assert.equal(story.ages.of(story.logNow - DAY_MS), DAY_MS, 'one that ended since');
  story.fake.pass(2 * DAY_MS);
  assert.ok(story.ages.of(ended) > 7 * DAY_MS, 'in the end it is old');
  assert.equal(story.ages.leaptMs, 0, 'all that can be asked about came since');
});

test("a run's age survives a restart and excludes the downtime", () => {
  const story = new Story();
  const ended = story.logNow + DAY_MS;
  story.fake.pass(4 * DAY_MS);
  story.restart();
  story.offMs = 14 * DAY_MS;
  near(story.ages.of(ended), 3 * DAY_MS, 30 * MINUTE_MS);
  story.fake.pass(5 * DAY_MS);
  assert.ok(story.ages.of(ended) > 7 * DAY_MS);
  story.restart(cellId('another'));
  assert.equal(story.ages.of(ended), 0, 'marks of another cell say nothing');
});

test("a run's age keeps growing for months, and a jump long ago does not count as recent", () => {
  const story = new Story();
  story.fake.pass(3 * DAY_MS);
  const ended = story.logNow;
  story.leaptMs = 300 * DAY_MS;
  story.fake.pass(40 * DAY_MS);
  near(story.ages.of(ended), 40 * DAY_MS, DAY_MS);
  assert.equal(story.ages.leaptMs, 0);
});
