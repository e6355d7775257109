/**
 * fast-check with a fixed seed, so that the same tree gives the same result. DROVER_TEST_SEED
 * selects other cases.
 */
import * as fc from 'fast-check'

const seed = Number(process.env['DROVER_TEST_SEED'] || 1)
if (!Number.isSafeInteger(seed)) throw new Error('DROVER_TEST_SEED must be a whole number')
fc.configureGlobal({ seed })

export { fc }
