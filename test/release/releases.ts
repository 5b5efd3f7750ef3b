/** A version that programs may rely on. It is named by its commit, because a clone may lack the tags. */
export interface Release {
  readonly version: string;
  readonly commit: string;
  /** Of its file, `VERSION.txt`, which never changes. */
  readonly sha256: string;
}

/** The oldest first. */
export const releases: readonly Release[] = [
  {
    version: '0.2.0',
    commit: 'e747c233700218d531fb4a5dd53958c96138d3e7',
    sha256: '2b5325ea1544442eae4ae9da57c989f992ca0923a51c4e124070ef87f2f79906',
  },
];

export const lastRelease = releases.at(-1)!;
