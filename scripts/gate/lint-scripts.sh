#!/usr/bin/env bash
# Lints the shell, Python and JavaScript files and the workflows, committed or not, except those in
# scripts/gate/lint/older-files. Installs a linter when there is a file for it.
set -euo pipefail
shopt -s extglob lastpipe
cd "$(dirname "$0")/../.."

shell=() python=() javascript=() workflows=()
git ls-files -z --cached --others --exclude-standard | grep -zvxFf scripts/gate/lint/older-files |
    while IFS= read -rd '' file; do
        [ -f "$file" ] || continue
        first_line=
        [[ ${file##*/} == *.* ]] || IFS= read -rn 100 first_line <"$file" || true
        case $file:$first_line in
        *.sh: | *.bash: | *:'#!'*[/\ ]@(sh|bash|dash)?( *)) shell+=("./$file") ;;
        *.py: | *:'#!'*python*) python+=("./$file") ;;
        *.js: | *.[cm]js: | *:'#!'*node*) javascript+=("./$file") ;;
        .github/workflows/*.y?(a)ml:) workflows+=("./$file") ;;
        esac
    done

mkdir -p target
failed=0
# As PROGRAM ARGUMENT…: runs a linter, whose Debian package has the same name.
lint() {
    command -v "$1" >/dev/null || scripts/setup/install-packages.sh "$1"
    "$@" || failed=1
}

[ ${#shell[@]} = 0 ] || lint shellcheck --external-sources --source-path=SCRIPTDIR "${shell[@]}"

[ ${#python[@]} = 0 ] || lint pyflakes3 "${python[@]}"
# mypy refuses two files of the same name in one call.
for file in "${python[@]}"; do
    case $file in
    */tests/* | */test_*.py | *_test.py) annotations=--allow-untyped-defs ;;
    *) annotations=--disallow-untyped-defs ;;
    esac
    lint mypy "$annotations" --check-untyped-defs --ignore-missing-imports --follow-imports=silent \
        --no-error-summary --cache-dir=target/mypy "$file"
done

# Only Debian's own Node.js finds the modules of Debian's ESLint without NODE_PATH.
[ ${#javascript[@]} = 0 ] || NODE_PATH=/usr/share/nodejs lint eslint --no-eslintrc --no-ignore --format unix \
    --config scripts/gate/lint/eslint.json "${javascript[@]}"

# Debian has no actionlint.
if [ ${#workflows[@]} != 0 ]; then
    prefix=$PWD/target/tools/actionlint
    PATH=$PATH:$prefix/bin
    if ! command -v actionlint >/dev/null && command -v micromamba >/dev/null; then
        echo "installing: actionlint"
        micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge actionlint=1.7 >/dev/null || true
    fi
    if command -v actionlint >/dev/null; then
        lint actionlint "${workflows[@]}"
    else
        echo "NOT CHECKED: ${workflows[*]}: install actionlint, or micromamba, which gets it from conda-forge" |
            tee -a target/not-checked >&2
    fi
fi
exit $failed
