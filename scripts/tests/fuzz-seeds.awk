# Chooses the seeds of a fuzz target for scripts/tests/fuzz.sh: at most `max_inputs` inputs of `max_bytes` in total. Writes their
# paths to the file `chosen`, and prints the share of all features that they cover.
#
# Reads the control file of a merge by libFuzzer: the number of inputs, the size of the first corpus, the path of each input,
# and then for each input the lines `STARTED INPUT BYTES` and `FT INPUT FEATURE…`.
NR == 1 { inputs = $1 }
NR > 2 && NR <= inputs + 2 { path[NR - 3] = $0; next }
$1 == "STARTED" { bytes[$2] = $3 }
$1 == "FT" && bytes[$2] > 0 {
    line[$2] = $0
    score[$2] = (NF - 2) / cost($2)
    for (field = 3; field <= NF; field++) if (!seen[$field]++) features++
}

# The cost of an input is its share of both limits.
function cost(input) { return 1 / max_inputs + bytes[input] / max_bytes }

function count_new_features(input,    words, word, count) {
    for (word = split(line[input], words, " "); word > 2; word--) if (!(words[word] in covered)) count++
    return count
}

# Returns the input that fits and adds the most for its cost, or -1 if none adds anything.
function best_input(free_bytes,    input, best, best_score) {
    best = -1
    for (input = 0; input < inputs; input++) {
        # Scores only fall, so an input whose last score was too low is not counted again.
        if (!(input in line) || bytes[input] > free_bytes || score[input] <= best_score) continue
        score[input] = count_new_features(input) / cost(input)
        if (score[input] > best_score) { best = input; best_score = score[input] }
    }
    return best
}

END {
    for (kept = 0; kept < max_inputs && (best = best_input(max_bytes - used)) >= 0; kept++) {
        print path[best] >chosen
        used += bytes[best]
        total += count_new_features(best)
        for (word = split(line[best], words, " "); word > 2; word--) covered[words[word]]
    }
    if (!kept) { print "no input has " max_bytes " bytes or fewer" >"/dev/stderr"; exit 1 }
    printf "%d %%\n", 100 * total / features
}
