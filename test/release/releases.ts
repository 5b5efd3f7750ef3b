/** A version that programs may rely on. It is named by its commit, because a clone may lack the tags. */
export interface Release {
  readonly version: string;
  readonly commit: string;
}

export const lastRelease: Release = { version: '0.2.0', commit: 'e747c233700218d531fb4a5dd53958c96138d3e7' };
