import { DroverError } from '../../base/errors.ts'

/** `drover upgrade` cannot upgrade this cluster as it is, and has written nothing. */
export const cannotUpgrade = (message: string, hint: string): DroverError =>
  new DroverError('CannotUpgrade', message, { retry: 'never', hint })

/** The same for `drover rollback`. */
export const cannotRollBack = (message: string, hint: string): DroverError =>
  new DroverError('CannotRollBack', message, { retry: 'never', hint })

/** The same for `drover restart`. */
export const cannotRestart = (message: string, hint: string): DroverError =>
  new DroverError('CannotRestart', message, { retry: 'never', hint })

export const refusalFor = (target: { readonly rollback?: object }): typeof cannotUpgrade =>
  target.rollback === undefined ? cannotUpgrade : cannotRollBack
