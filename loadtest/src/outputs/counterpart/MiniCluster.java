import java.io.File;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.MiniDFSCluster;

/** Runs a name node and a data node, with the files of an earlier run in the same directory. */
class MiniCluster {
    public static void main(String[] arguments) throws Exception {
        File directory = new File(arguments[0]);
        new MiniDFSCluster.Builder(new Configuration(), directory)
            .format(!directory.exists())
            .nameNodePort(8020)
            .nameNodeHttpPort(9870)
            .build();
        Thread.currentThread().join();
    }
}
