#!/usr/bin/env bash
# Fuzzes every decoder with libFuzzer on the stable toolchain, for SECONDS each (default 10).
#   tests/fuzz.sh [SECONDS] [DECODER …]
# Failing inputs are kept in the directory that the script prints. After a fix, add the input to tests/seeds/DECODER.
# Needs g++ to build the libFuzzer runtime.
set -euo pipefail
cd "$(dirname "$0")/.."
seconds="${1:-10}"
shift || true

host="$(rustc -vV | sed -n 's/^host: //p')"
# Uses LLVM's coverage instrumentation. An explicit --target keeps it out of build scripts.
export RUSTFLAGS="-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
-Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
-Cllvm-args=-sanitizer-coverage-trace-compares --cfg fuzzing"
export CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=true CARGO_PROFILE_RELEASE_DEBUG_ASSERTIONS=true
export CARGO_PROFILE_RELEASE_LTO=off
# An optimised build takes several times as long, which pays off only in a long run.
profile=dev directory=debug
[ "$seconds" -lt 120 ] || profile=release directory=release
target_dir="${MPSS_FUZZ_TARGET_DIR:-${CARGO_TARGET_DIR:-target}/fuzz}"
cargo build --profile "$profile" --locked --target "$host" --target-dir "$target_dir" \
    -p mpss-tests --bin mpss-fuzz --features libfuzzer

decoders=("$@")
[ $# -gt 0 ] || decoders=($(ls tests/seeds))
work="$(mktemp -d -t mpss-fuzz-XXXXXX)"
failed=()
for decoder in "${decoders[@]}"; do
    corpus="$work/$decoder/corpus"
    mkdir -p "$corpus" "$work/$decoder/found"
    # These run a whole node and cover hundreds of handlers.
    case $decoder in api_request | portal_request) factor=6 ;; *) factor=1 ;; esac
    log="$work/$decoder/log"
    if MPSS_FUZZ_TARGET="$decoder" MPSS_FUZZ_CORPUS="$corpus" TMPDIR="$work/$decoder" \
        "$target_dir/$host/$directory/mpss-fuzz" "$corpus" \
        -max_total_time="$((seconds * factor))" -timeout=10 -rss_limit_mb=2048 -max_len=65536 -print_final_stats=1 \
        -artifact_prefix="$work/$decoder/found/" >"$log" 2>&1; then
        runs="$(sed -n 's/^stat::number_of_executed_units: //p' "$log")"
        covered="$(grep -o 'cov: [0-9]*' "$log" | tail -1)"
        printf '%-20s %10s runs, %s, no findings\n' "$decoder" "$runs" "$covered"
    else
        failed+=("$decoder")
        printf '%-20s FOUND, see %s\n' "$decoder" "$work/$decoder"
        tail -30 "$log"
    fi
done
if [ ${#failed[@]} -gt 0 ]; then
    echo "findings in: ${failed[*]}"
    exit 1
fi
rm -rf "$work"
