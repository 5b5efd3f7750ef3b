/** The flags for the objects of Kubernetes. */
import * as Flags from '@oclif/core/flags';
import { inGroup, inputFlag, nameFlag } from '../command/flags.js';

/** @param needs the flags without which these have no meaning */
export const selectionFlags = (...needs: string[]) =>
  inGroup('KUBERNETES', {
    namespace: nameFlag({ char: 'n', description: 'only the objects of this namespace', dependsOn: needs }),
    resource: nameFlag({
      description: 'only these resources, such as secrets',
      multiple: true,
      multipleNonGreedy: true,
      delimiter: ',',
      dependsOn: needs,
    }),
  });

export const encryptionFlags = (...needs: string[]) =>
  inGroup('KUBERNETES', {
    'encryption-config': inputFlag({
      description: "the API server's EncryptionConfiguration, to read Secrets",
      dependsOn: needs,
    }),
  });

/** @param exclusive the flags that shape other output */
export const manifestFlags = (...exclusive: string[]) =>
  inGroup('KUBERNETES', {
    manifest: Flags.boolean({ description: 'print objects of Kubernetes as YAML, for kubectl apply', exclusive }),
    full: Flags.boolean({ description: 'keep the status, and all else that the server owns', dependsOn: ['manifest'] }),
    ...encryptionFlags('manifest'),
  });
