/** Three hosts with small disks, and a NAS with films that real ffmpeg converts. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { TestContext } from 'node:test';
import { run } from '../../../sim/hosts/shell.ts';
import { homeProblem, makeHome, type HomeCluster } from './home-cluster.ts';
import type { HostDisk } from './home-host.ts';

export const MIB = 1024 * 1024;
/** Noise that is encoded without loss keeps its size, so the results are as large as the films. */
export const ENCODE = '-c:v libx264 -preset ultrafast -qp 0 -threads 1';
export const REMUX = '-c copy';
export const START_NODE = 'env PATH=/opt/nas/bin:$PATH skein --slots 2 --share nas=/opt/nas';

const EXAMPLE = resolve(import.meta.dirname, '../../../examples/nas-library/pipeline.yaml');
const SMALL_DISK_BYTES = 48 * MIB;
/** The nodes run ffmpeg through this script, which adds a line to a file for each film. */
const COUNTING_FFMPEG = `#!/bin/sh
case "$*" in *.mkv*) umask 0; echo >> /opt/nas/calls ;; esac
exec /usr/bin/ffmpeg "$@"
`;
const PLACEHOLDER = 'film-00000';
export const NOISE = 'nullsrc=size=320x240,geq=lum=random(1)*255:cb=128:cr=128,format=yuv420p';

export interface LibrarySetup {
  readonly diskBytes: number;
  /** The total size of the films. */
  readonly libraryBytes: number;
  /** The output options of ffmpeg. */
  readonly options: string;
  /**
   * The length of a film. A frame takes 75 KiB.
   * @default 24
   */
  readonly frames?: number;
}

export class FilmLibrary {
  readonly home: HomeCluster;
  readonly films: number;
  /** The commands for desk, which convert `films` on the NAS to `converted`. */
  readonly execCommand: string;
  readonly pipelineCommand: string;
  readonly #nas: string;
  readonly #film: Buffer;
  /** What ffmpeg makes of that film without Skein. */
  readonly #result: Buffer;

  /** @param after Receives the function that removes everything. */
  static async create(
    after: (cleanup: () => void) => void,
    setup: LibrarySetup,
  ): Promise<FilmLibrary> {
    const nas = fs.mkdtempSync(join(tmpdir(), 'skein-nas-'));
    const mounts: string[] = [];
    const mount = (...args: string[]): void => {
      run('mount', args);
      mounts.push(args.at(-1)!);
    };
    const prepare = ({ root, user, uid }: HostDisk): void => {
      const data = join(root, 'home', user, '.local/share/skein');
      for (const directory of [data, join(root, 'opt/nas')])
        fs.mkdirSync(directory, { recursive: true });
      run('chown', ['-R', `${uid}:${uid}`, join(root, 'home', user)]);
      mount(
        '-t',
        'tmpfs',
        '-o',
        `size=${setup.diskBytes},mode=700,uid=${uid},gid=${uid}`,
        'none',
        data,
      );
      mount('--bind', nas, join(root, 'opt/nas'));
    };
    after(() => {
      for (const point of mounts) run('umount', ['--lazy', point]);
      fs.rmSync(nas, { recursive: true, force: true, maxRetries: 5 });
    });
    return new FilmLibrary(await makeHome(after, {}, prepare), nas, setup);
  }

  private constructor(home: HomeCluster, nas: string, setup: LibrarySetup) {
    const { libraryBytes, options, frames = 24 } = setup;
    this.home = home;
    this.#nas = nas;
    for (const name of ['.', 'bin', 'films', 'converted']) {
      fs.mkdirSync(join(nas, name), { recursive: true });
      fs.chmodSync(join(nas, name), 0o777);
    }
    fs.writeFileSync(join(nas, 'bin/ffmpeg'), COUNTING_FFMPEG, { mode: 0o755 });
    const ffmpeg = (args: string, file: string): Buffer => {
      execFileSync('ffmpeg', ['-v', 'error', ...args.split(' '), file], { cwd: nas });
      return fs.readFileSync(join(nas, file));
    };
    this.#film = ffmpeg(
      `-f lavfi -i ${NOISE} -frames:v ${frames} ${ENCODE} -metadata title=${PLACEHOLDER} -write_crc32 0`,
      'master.mkv',
    );
    this.#result = ffmpeg(`-i master.mkv ${options}`, 'master.mp4');
    this.films = Math.ceil(libraryBytes / this.#film.length);
    for (let number = 1; number <= this.films; number++) this.addFilm(number);
    home.desk.write('pipeline.yaml', fs.readFileSync(EXAMPLE));
    this.execCommand = `cd /opt/nas/converted && ls ../films/*.mkv | skein exec -- ffmpeg -v error -i {} ${options} {/.}.mp4`;
    this.pipelineCommand = `skein run pipeline.yaml -p 'options=${options}'`;
  }

  addFilm(number: number): void {
    const file = join(this.#nas, 'films', `${titleOf(number)}.mkv`);
    fs.writeFileSync(file, withTitle(this.#film, number));
    // A module does not trust the stamp of a file that has just changed.
    fs.utimesSync(file, 1_700_000_000, 1_700_000_000);
  }

  get converted(): string[] {
    return fs.readdirSync(join(this.#nas, 'converted')).filter((name) => name.endsWith('.mp4'));
  }

  /** The share of the executions that were in vain, once all films are converted. */
  get repeatedShare(): number {
    return 1 - this.films / fs.statSync(join(this.#nas, 'calls')).size;
  }

  assertConverted(films = this.films): void {
    assert.equal(this.converted.length, films);
    for (let number = 1; number <= films; number++) {
      const result = fs.readFileSync(join(this.#nas, 'converted', `${titleOf(number)}.mp4`));
      assert.ok(result.equals(withTitle(this.#result, number)), `film ${number} is not whole`);
    }
  }
}

/** Returns the reason why no library can be converted on this machine, or false. */
export function libraryProblem(): string | false {
  if (homeProblem) return homeProblem;
  return spawnSync('ffmpeg', ['-version']).error !== undefined && 'ffmpeg is not installed';
}

/** Runs a test on a started cluster, with a library that is `disks` times as large as one disk. */
export async function withLibrary(
  t: TestContext,
  disks: number,
  film: Pick<LibrarySetup, 'options' | 'frames'>,
  body: (library: FilmLibrary) => Promise<void>,
): Promise<void> {
  const setup = { diskBytes: SMALL_DISK_BYTES, libraryBytes: disks * SMALL_DISK_BYTES, ...film };
  const library = await FilmLibrary.create((cleanup) => t.after(cleanup), setup);
  try {
    await library.home.form(undefined, START_NODE);
    await body(library);
  } catch (error) {
    for (const { name, log } of library.home.hosts)
      process.stderr.write(`${name}:\n${log.slice(-6000)}\n`);
    throw error;
  }
}

function titleOf(number: number): string {
  return `film-${String(number).padStart(5, '0')}`;
}

function withTitle(video: Buffer, number: number): Buffer {
  const copy = Buffer.from(video);
  copy.write(titleOf(number), video.indexOf(PLACEHOLDER));
  return copy;
}
